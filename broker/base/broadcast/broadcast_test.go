package broadcast

import "testing"

func TestSendWakesOnlyEarlierWaiters(t *testing.T) {
	var s Signal
	s.Send() // There are no waiters yet.
	first, same := s.Next(), s.Next()
	select {
	case <-first:
		t.Fatal("a Send before Next closed the channel")
	default:
	}
	s.Send()
	<-first
	<-same
	select {
	case <-s.Next():
		t.Error("the new channel is closed before the next Send")
	default:
	}
}
