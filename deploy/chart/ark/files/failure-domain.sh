# shellcheck shell=bash
# Writes the value of this node's LABEL to /data/rack. The downward API has no access to a node's labels.
host=$KUBERNETES_SERVICE_HOST
[[ $host != *:* ]] || host="[$host]"
node=$(curl --fail --silent --show-error --max-time 30 --noproxy '*' --cacert /token/ca.crt \
	--header @<(echo "Authorization: Bearer $(</token/token)") \
	"https://$host:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$NODE_NAME?pretty=true")
if ! line=$(sed -n '/^    "labels": {/,/^    }/p' <<<"$node" | grep -F "\"$LABEL\": "); then
	echo "the node $NODE_NAME has no label $LABEL; add it, or change the value failureDomain" >&2
	exit 1
fi
cut -d '"' -f 4 <<<"$line" | tee /data/rack
