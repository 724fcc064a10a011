package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
)

// Recover builds a new ensemble from the best of the survivors: data directories of stopped servers. All of them must be
// readable, for the one that is not might be the best. If the survey has succeeded, there is a report even with an error.
func Recover(o Options, sources []string) (*Report, error) {
	report, err := Survey(&o, sources)
	if err != nil {
		return report, err
	}
	best := report.Survivors[0].Survivor
	if o.Dir == "" && o.DryRun { // only a comparison, whose report shows any loss
		o.AllowDataLoss = true
	} else {
		if o.ServerID, err = o.serverID(report.Survivors); err != nil {
			return report, err
		}
		report.Dir, report.Server = o.Dir, new(member.Number(o.ServerID))
	}
	for _, s := range report.Survivors { // one that is corrupt or fenced may have ranked too low
		if s.Loss != "" && !o.AllowDataLoss {
			return report, fmt.Errorf("%w: %s: %s. To proceed with %s anyway, add --allow-data-loss", offline.ErrDataLoss, s.Dir, s.Loss, best.Dir)
		}
	}
	c := o.Config(sources...)
	c.Skipping = func(s offline.Skipped) { // several passes may report it
		if !slices.ContainsFunc(report.Skipped, func(known offline.Skipped) bool { return known.ID == s.ID }) {
			report.Skipped = append(report.Skipped, s)
		}
	}
	return report, o.finish(c, o.recoverFrom(best, c, report))
}

// Survey ranks the survivors.
func Survey(o *Options, sources []string) (*Report, error) {
	report := &Report{DryRun: o.DryRun}
	for _, dir := range sources {
		if o.Dir != "" && topInside(dir, o.Dir) != "" {
			return nil, fmt.Errorf("--data-dir %s is, or is inside, the survivor %s, which stays unchanged; move the survivor aside first, or specify another directory", o.Dir, dir)
		}
		s, err := offline.Survey(dir, o.Config())
		if err != nil {
			return nil, err
		}
		report.Survivors = append(report.Survivors, Survivor{s, member.Number(s.Server)})
	}
	if len(report.Survivors) == 0 {
		return nil, errors.New("specify the data directory of at least one survivor")
	}
	slices.SortStableFunc(report.Survivors, func(a, b Survivor) int {
		return cmp.Or(b.Compare(a.Survivor), cmp.Compare(len(a.Loss), len(b.Loss)))
	})
	best := report.Survivors[0]
	for _, s := range report.Survivors[1:] {
		switch {
		case s.Ensemble != best.Ensemble:
			return report, fmt.Errorf("%s and %s belong to different ensembles, whose logs can't be compared; specify only those of the ensemble that served last", best.Dir, s.Dir)
		case s.Commit > best.Index:
			return report, fmt.Errorf("%s and %s each have committed entries that the other lacks; specify only the one to keep", best.Dir, s.Dir)
		}
	}
	report.Chosen = best.Dir
	return report, nil
}

// serverID is that of the server which gets the new directory.
func (o *Options) serverID(survivors []Survivor) (uint16, error) {
	if err := o.CheckID(); err != nil {
		return 0, fmt.Errorf("%w; correct one of them", err)
	}
	if id := cmp.Or(o.ServerID, o.myID()); id != 0 {
		return id, nil
	}
	if len(survivors) > 1 {
		return 0, errors.New("with several survivors, --id must specify which server gets the new data directory")
	}
	return survivors[0].Survivor.Server, nil
}
