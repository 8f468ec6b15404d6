# The usual faults include steps of the clock. A power cut then takes the jobs that were not synced.
client: {command: [python3, -S, client.py, "{port}"], processes: 2}
keep: acknowledged
keys: 1
volume: 600
settle: 2s
faults: [usual, power]
