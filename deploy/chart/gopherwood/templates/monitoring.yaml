{{ include "gopherwood.monitoring" (dict "root" . "endpoints" (list (dict "port" "admin")) "dashboard" "gopherwood.json") }}
