{{ include "gopherwood.disruptionBudget" . }}
