//go:build grafana

package board

import (
	"os"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// The board keeps to Grafana's schema: no field is unknown, of another type, or missing. Its library takes long to
// build, so the test has a tag.
func TestSchema(t *testing.T) {
	runtime := cog.NewRuntime()
	runtime.RegisterPanelcfgVariant(stat.VariantConfig())
	runtime.RegisterPanelcfgVariant(timeseries.VariantConfig())
	runtime.RegisterDataqueryVariant(prometheus.VariantConfig())
	for _, file := range []string{"gopherwood/files/gopherwood.json", "ark/files/ark.json"} {
		text, err := os.ReadFile("../../chart/" + file)
		if err != nil {
			t.Fatal(err)
		}
		//lint:ignore SA1019 the newer schema is not what every Grafana imports
		err = new(dashboard.Dashboard).UnmarshalJSONStrict(text)
		if errs, ok := err.(cog.BuildErrors); err != nil && !(ok && len(errs) == 0) { // an empty list is no error
			t.Error(file, err)
		}
	}
}
