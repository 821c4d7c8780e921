package controller

import (
	"fmt"
	"testing"

	"odradek/broker/metadata"
)

func TestBacklogKeepsFewImagesAndDeliversAll(t *testing.T) {
	const batches = 5 * queuedImagesMax
	d, image := newDispatch(), metadata.NewImage()
	d.subscribe(func(image *metadata.Image, delta *metadata.Delta) {
		name := fmt.Sprint("topic-", image.Version)
		if image.Version > 0 && (image.TopicCount() != int(image.Version) || len(delta.Topics) != 1 || delta.Topics[0].Name != name) {
			t.Errorf("version %d has %d topics and the delta %+v, want only %s added", image.Version, image.TopicCount(), delta, name)
		}
	})
	for n := 1; n <= batches; n++ {
		record := &metadata.TopicRecord{ID: metadata.UUID{byte(n)}, Name: fmt.Sprint("topic-", n)}
		batch := metadata.Batch{BaseVersion: image.Version, Records: []metadata.Record{record}}
		next, delta, err := image.Apply(batch)
		if err != nil {
			t.Fatal(err)
		}
		image = next
		d.pushBatch(batch, image, delta)
	}
	images := 0
	for _, u := range d.queue {
		if u.image != nil {
			images++
		}
	}
	if images > queuedImagesMax {
		t.Errorf("the backlog holds %d images, want at most %d", images, queuedImagesMax)
	}

	go d.run()
	defer d.close()
	d.start()
	if err := d.wait(t.Context(), batches); err != nil {
		t.Fatal(err)
	}
	if last, _ := d.changed(); last != image {
		t.Error("the last image that was delivered is a copy of the node's current image, want the same one")
	}
}
