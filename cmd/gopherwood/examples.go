package main

// examples are shown in the help, the man pages and the reference, by command path.
var examples = map[string]string{
	"gopherwood": `
gopherwood dev
gopherwood create /greeting hello
gopherwood get /greeting`,
	"gopherwood serve": `
# standalone
gopherwood serve
# from a ZooKeeper configuration
gopherwood serve --config /etc/zookeeper/zoo.cfg
# one member of an ensemble
gopherwood serve --id 1 --peers 1=gw1:2888,2=gw2:2888,3=gw3:2888`,
	"gopherwood dev": `
gopherwood dev
gopherwood dev --servers 5 --data-dir ./dev-data`,
	"gopherwood get": `
gopherwood get /app/config
gopherwood get /app/config --sync --json --server gw1:2181,gw2:2181
gopherwood get /app/config --at 10m`,
	"gopherwood set": `
gopherwood set /app/config @config.json
gopherwood set /app/mode active --version 3`,
	"gopherwood create": `
gopherwood create -p /app/config '{"debug":false}'
gopherwood create --sequential /jobs/job- payload`,
	"gopherwood delete":    `gopherwood delete /app/config --version 4`,
	"gopherwood deleteall": `gopherwood deleteall /app`,
	"gopherwood ls": `
gopherwood ls /
gopherwood ls -l -R /app
gopherwood ls /app --at 14:30`,
	"gopherwood du": `
gopherwood du
gopherwood du /clickhouse --depth 4 --top 10 --bytes`,
	"gopherwood stat": `gopherwood stat /app/config`,
	"gopherwood history": `
gopherwood history /app/config
gopherwood history /app -R --since 1h
gopherwood history /app -R --follow --json --after 0x1f`,
	"gopherwood history status": `gopherwood history status`,
	"gopherwood history purge":  `gopherwood history purge --before now`,
	"gopherwood diff": `
gopherwood diff /app --from 10m
gopherwood diff /app/config --from 14:00 --to 14:30`,
	"gopherwood subtree export": `gopherwood subtree export /app app.jsonl --server zk1:2181`,
	"gopherwood subtree import": `gopherwood subtree import /app --from nightly.backup --apply`,
	"gopherwood undo": `
# see what was deleted in the last ten minutes, then restore it
gopherwood undo /app --to 10m
gopherwood undo /app --to 10m --apply
# revert a bad configuration push
gopherwood undo /app/config --to 14:30 --overwrite --apply`,
	"gopherwood watch": `
gopherwood watch --recursive --data /app
gopherwood watch /app/config --exec -- systemctl reload app`,
	"gopherwood multi": `
gopherwood multi 'check /app/config 3' 'set /app/mode active'
gopherwood multi @operations.txt`,
	"gopherwood sync":       `gopherwood sync --server gw2:2181`,
	"gopherwood ephemerals": `gopherwood ephemerals /services`,
	"gopherwood quota list": `gopherwood quota list /app`,
	"gopherwood quota set":  `gopherwood quota set /app --nodes 1000 --hard-bytes 10000000`,
	"gopherwood quota delete": `
gopherwood quota delete /app --hard-bytes
gopherwood quota delete /app`,
	"gopherwood zkcli": `gopherwood zkcli -server gw1:2181 ls /`,
	"gopherwood lock": `
gopherwood lock /locks/backup -- ./backup.sh
gopherwood lock /locks/deploy --within 30s -- ./deploy.sh`,
	"gopherwood elect": `
gopherwood elect /leaders/cron --as host1:9000 -- ./scheduler
gopherwood elect /leaders/cron --who`,
	"gopherwood register": `gopherwood register web 10.0.0.5:8000 --check /healthz -- ./web-server`,
	"gopherwood services": `
gopherwood services
gopherwood services web --json`,
	"gopherwood status": `gopherwood status --server gw1:2181,gw2:2181,gw3:2181`,
	"gopherwood top":    `gopherwood top --admin gw1:8080,gw2:8080,gw3:8080 -n 5`,
	"gopherwood bench": `
gopherwood bench set --connections 64 --duration 30s
gopherwood bench mixed --read-ratio 0.9 --server gw1:2181`,
	"gopherwood bench floor": `gopherwood bench floor --dir /var/lib/gopherwood`,
	"gopherwood acl get":     `gopherwood acl get /app`,
	"gopherwood acl set":     `gopherwood acl set /app auth::cdrwa,world:anyone:r --auth digest:bob:secret`,
	"gopherwood acl replace": `gopherwood acl replace /app sasl:bob sasl:billing --keep`,
	"gopherwood acl-digest": `
id=$(gopherwood acl-digest bob <password-file)
gopherwood create /secret --acl "digest:$id:cdrwa"`,
	"gopherwood sasl-user": `gopherwood sasl-user bob <password-file >>sasl-users`,
	"gopherwood whoami":    `gopherwood whoami --auth digest:bob:secret`,
	"gopherwood version":   `gopherwood version --json`,
	"gopherwood help":      `gopherwood help cluster backup`,
	"gopherwood completion bash": `
# requires the bash-completion package
source <(gopherwood completion bash)`,
	"gopherwood completion zsh": `
# requires compinit
source <(gopherwood completion zsh)`,
	"gopherwood completion fish":       `gopherwood completion fish >~/.config/fish/completions/gopherwood.fish`,
	"gopherwood completion powershell": `gopherwood completion powershell | Out-String | Invoke-Expression`,
	"gopherwood cluster": `
export GOPHERWOOD_ADMIN=gw1:8080,gw2:8080,gw3:8080
gopherwood cluster members
gopherwood cluster doctor`,
	"gopherwood cluster members": `gopherwood cluster members --admin gw1:8080,gw2:8080,gw3:8080`,
	"gopherwood cluster add": `
gopherwood cluster add 4
gopherwood cluster add 5 --observer`,
	"gopherwood cluster promote":  `gopherwood cluster promote 5`,
	"gopherwood cluster remove":   `gopherwood cluster remove 3`,
	"gopherwood cluster transfer": `gopherwood cluster transfer 2`,
	"gopherwood cluster snapshot": `gopherwood cluster snapshot --admin gw1:8080,gw2:8080,gw3:8080`,
	"gopherwood cluster backup":   `gopherwood cluster backup nightly.backup`,
	"gopherwood cluster archive": `
gopherwood cluster archive /backup/gw --admin gw1:8080,gw2:8080,gw3:8080
gopherwood cluster archive /backup/gw --verify`,
	"gopherwood cluster restore": `
gopherwood cluster restore nightly.backup --dry-run
gopherwood cluster restore nightly.backup --data-dir ./restored --id 1
gopherwood cluster restore /backup/gw --at 14:30 --data-dir ./restored --id 1`,
	"gopherwood cluster recover": `
gopherwood cluster recover --dry-run /mnt/server1 /mnt/server4
gopherwood cluster recover /mnt/server1 --data-dir /var/lib/gopherwood`,
	"gopherwood cluster move-log":      `gopherwood cluster move-log --data-dir /var/lib/gopherwood --to /datalog`,
	"gopherwood cluster set-aside":     `gopherwood cluster set-aside /var/lib/gopherwood --dry-run`,
	"gopherwood migrate install":       `gopherwood migrate install ./rollback /etc/zookeeper/conf/zoo.cfg`,
	"gopherwood cluster end-session":   `gopherwood cluster end-session 0x1000a2b3c4d0001`,
	"gopherwood cluster sessions":      `gopherwood cluster sessions --user bob`,
	"gopherwood cluster block":         `gopherwood cluster block --address 192.0.2.0/24 --dry-run`,
	"gopherwood cluster unblock":       `gopherwood cluster unblock --user bob`,
	"gopherwood cluster rebalance":     `gopherwood cluster rebalance --rate 20`,
	"gopherwood cluster log-level":     `gopherwood cluster log-level debug --admin gw1:8080`,
	"gopherwood cluster doctor":        `gopherwood cluster doctor --admin gw1:8080,gw2:8080,gw3:8080`,
	"gopherwood cluster check-restart": `gopherwood cluster check-restart --admin gw1:8080,gw2:8080,gw3:8080`,
	"gopherwood cluster log dump":      `gopherwood cluster log dump --from 1200 -n 50`,
	"gopherwood migrate check":         `gopherwood migrate check --from zk1:2181,zk2:2181,zk3:2181`,
	"gopherwood migrate status":        `gopherwood migrate status --admin gw1:8080`,
	"gopherwood migrate switch": `
gopherwood migrate switch --zookeeper-auth-file super.auth --dry-run
gopherwood migrate switch --zookeeper-auth-file super.auth`,
	"gopherwood migrate back": `
gopherwood migrate back --dry-run
gopherwood migrate back --by-files ./rollback --for 3.9.5`,
	"gopherwood migrate finish": `
gopherwood migrate finish --dry-run
gopherwood migrate finish`,
	"gopherwood migrate import": `
gopherwood migrate import /var/lib/zookeeper --dry-run
gopherwood migrate import zoo.cfg --data-dir /var/lib/gopherwood`,
	"gopherwood migrate export": `gopherwood migrate export ./zk-data --backup nightly.backup --for 3.9.5`,
	"gopherwood ark": `
gopherwood ark dev
gopherwood ark put -r data /data
gopherwood ark ls -l /data`,
	"gopherwood ark serve": `
# one of three metadata servers, which also store data
gopherwood ark serve --id 1 --masters 1=a:7400,2=b:7400,3=c:7400 --wait-for 4
# a storage-only server
gopherwood ark serve --id 4 --masters 1=a:7400,2=b:7400,3=c:7400 \
  --address d:7400 --disk /mnt/disk1 --disk /mnt/disk2`,
	"gopherwood ark dev": `gopherwood ark dev --data-dir ./ark-dev --mount ./mnt`,
	"gopherwood ark mount": `
gopherwood ark mount ~/ark
# as root, for all users
gopherwood ark mount /mnt/ark --servers a,b,c --allow-other --background
umount /mnt/ark`,
	"gopherwood ark agent": `
gopherwood ark agent --servers a,b,c
# for containers that mount this directory
gopherwood ark agent --socket /srv/sockets/ark.sock --allow-other`,
	"gopherwood ark put": `
gopherwood ark put -r data /data
gopherwood ark put -r -T --resume --delete data /data
tar c logs | gopherwood ark put - /archive/logs.tar`,
	"gopherwood ark get":    `gopherwood ark get -r /data ./copy`,
	"gopherwood ark cat":    `gopherwood ark cat /archive/logs.tar | tar t`,
	"gopherwood ark ls":     `gopherwood ark ls -l /data`,
	"gopherwood ark stat":   `gopherwood ark stat /data/model.bin`,
	"gopherwood ark cp":     `gopherwood ark cp /data/model.bin /archive`,
	"gopherwood ark mv":     `gopherwood ark mv /data/model.tmp /data/model.bin`,
	"gopherwood ark rm":     `gopherwood ark rm -r /data/old`,
	"gopherwood ark mkdir":  `gopherwood ark mkdir /archive/2026/12`,
	"gopherwood ark chmod":  `gopherwood ark chmod 750 /data`,
	"gopherwood ark chown":  `gopherwood ark chown -R 1000:1000 /data`,
	"gopherwood ark status": `gopherwood ark status --check --servers a:7400,b:7400`,
	"gopherwood ark fsck":   `gopherwood ark fsck --quick`,
	"gopherwood ark recover": `
gopherwood ark recover --data-dir /srv/ark --dry-run
gopherwood ark recover --data-dir /srv/ark --allow-data-loss`,
	"gopherwood ark promote": `
# list what would be lost, then accept it
gopherwood ark promote
gopherwood ark promote --apply`,
	"gopherwood ark drain": `
# how much would move off disk 1 of server 4?
gopherwood ark drain 4:1 --dry-run
# empty two servers in the background, then return them to service
gopherwood ark drain 4 5 --detach
gopherwood ark drain 4 5 --cancel`,
	"gopherwood ark remove": `
gopherwood ark remove 5 --dry-run
gopherwood ark remove 5 && ssh e poweroff`,
	"gopherwood ark rebalance": `
gopherwood ark rebalance
gopherwood ark rebalance --resume --wait`,
	"gopherwood ark maintenance": `
gopherwood ark maintenance on --for 2h
gopherwood ark maintenance off`,
	"gopherwood ark config": `
gopherwood ark config
gopherwood ark config --heal-after 15m --move-rate 500MiB
gopherwood ark config --copies 3 --dry-run
gopherwood ark config --trash 72h`,
	"gopherwood ark trash list": `
gopherwood ark trash list --since 2h
gopherwood ark trash list /data --files`,
	"gopherwood ark trash restore": `
gopherwood ark trash restore /data
gopherwood ark trash restore /data --removal 12-40-5f0c2a9e --into /old`,
	"gopherwood ark trash off":       `gopherwood ark trash off /cache`,
	"gopherwood ark trash on":        `gopherwood ark trash on /cache`,
	"gopherwood ark trash empty":     `gopherwood ark trash empty /scratch`,
	"gopherwood ark snapshot create": `gopherwood ark snapshot create /data /versions/v1`,
	"gopherwood ark snapshot list":   `gopherwood ark snapshot list --json`,
	"gopherwood ark snapshot diff":   `gopherwood ark snapshot diff /versions/v1 /data`,
	"gopherwood ark snapshot clone":  `gopherwood ark snapshot clone /versions/v1 /experiment`,
	"gopherwood ark snapshot delete": `gopherwood ark snapshot delete /versions/v1`,
	"gopherwood ark cache": `
gopherwood ark cache
gopherwood ark cache /kv --bytes 500GiB --max-age 1d
gopherwood ark cache /kv --off`,
	"gopherwood ark quota": `
gopherwood ark quota
gopherwood ark quota /projects/a --bytes 2TiB --files 1000000
gopherwood ark quota /projects/a --bytes none`,
	"gopherwood ark bench": `
gopherwood ark bench /scratch
gopherwood ark bench /scratch --hosts 8 --size 4GiB`,
	"gopherwood ark certs": `
gopherwood ark certs certs --server a,b,c
gopherwood ark certs certs --writer alice`,
	"gopherwood ark clients": `
gopherwood ark clients
gopherwood ark clients 29467711478307`,
	"gopherwood ark evict": `gopherwood ark evict 29467711478307`,
	"gopherwood ark deny": `
gopherwood ark deny certs/writer-alice.pem
gopherwood ark deny 29467711478307
gopherwood ark deny --cancel certs/writer-alice.pem`,
}
