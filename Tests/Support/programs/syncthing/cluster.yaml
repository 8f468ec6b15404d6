# Syncthing: all nodes share the folder `data`, and know each other by the ids of their certificates.
hosts: separate
worker:
  command: [syncthing, serve, --home=., --no-browser, --no-restart, --no-upgrade]
  port: 22000
lists:
  devices: {each: '<device id="{{id}}"><address>tcp://{{host}}:{{port}}</address></device>', join: ""}
  sharers: {each: '<device id="{{id}}"/>', join: ""}
  others: {of: others, each: "{{host}}", join: " "}
mesh: {start: in turn}   # two devices that dial each other at once drop both connections
health:
  ready: [curl, -sf, -H, "X-API-Key: key", "localhost:8384/rest/system/ping"]
hooks:
  init: [sh, -c, "syncthing generate --home=. --skip-port-probing >/dev/null && syncthing --home=. --device-id"]
  adding:
    - sh
    - -ec
    - |
      for host in {{list.others}}; do
        config="syncthing cli --gui-address=$host:8384 --gui-apikey=key config"
        $config devices add-json '{"deviceID": "{{id}}", "addresses": ["tcp://{{host}}:{{port}}"]}'
        $config folders data devices add --device-id={{id}}
      done
