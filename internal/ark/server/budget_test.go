package server

import (
	"regexp"
	"strconv"
	"testing"
)

func TestDescriptorBudget(t *testing.T) {
	for _, disks := range []int{1, 2, 8, 128} {
		_, err := budgetDescriptors(100, disks)
		advised, _ := strconv.Atoi(regexp.MustCompile(`at least (\d+)`).FindStringSubmatch(err.Error())[1])
		for _, limit := range []int{advised, 4 * advised, 1 << 20} {
			b, err := budgetDescriptors(limit, disks)
			all := b.connections + 2*b.handles + limit/4 + limit/16 + baseDescriptors + disks*diskDescriptors
			if err != nil || all > limit {
				t.Errorf("%d disks take %d of %d descriptors: %v", disks, all, limit, err)
			}
		}
	}
}
