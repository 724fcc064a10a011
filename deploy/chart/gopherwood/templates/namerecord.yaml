{{ include "gopherwood.nameRecord" . }}
