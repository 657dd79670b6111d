package heavy

import "context"

// turn lets one goroutine work at a time. Unlike for a mutex, the wait ends with a context.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take(ctx context.Context) (release func(), err error) {
	select {
	case t <- struct{}{}:
		return func() { <-t }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (t turn) isTaken() bool { return len(t) > 0 }

// queue returns a download that waits for its turn, since each would make the others slower.
func (t turn) queue(d download) download {
	return func(ctx context.Context, transfer func(context.Context, Progress) error) error {
		release, err := t.take(ctx)
		if err != nil {
			return err
		}
		defer release()
		return d(ctx, transfer)
	}
}
