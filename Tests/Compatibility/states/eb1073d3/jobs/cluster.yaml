base_port: 13000
template: none
worker: {command: sh seed.sh, directory: ., env_file: .env, env: {LEVEL: info}}
roles: {guessed: {job: true}, declared: {job: true, sources: [seed.sh, .env]}}
