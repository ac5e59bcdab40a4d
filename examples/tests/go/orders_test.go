package orders

import (
	"fmt"
	"testing"
)

func TestAnOrderIsStoredOnceAlthoughTheResponseIsLost(t *testing.T) {
	useKlamm(t)
	fault := klamm(t, "POST", "/faults", body{
		"kind": "answer", "api": "Produce", "topic": "orders", "loses": "answer", "count": 1,
	})

	must(t, Place(t.Context(), "tea"))
	must(t, Place(t.Context(), "milk"))

	if hits := klamm(t, "GET", fmt.Sprint("/faults/", fault.ID), nil).Hits; hits != 1 {
		t.Errorf("the fault hit %d requests, want 1", hits)
	}
	stored := klamm(t, "POST", "/wait/records", body{"topic": "orders", "count": 2}).Records
	if stored[0].Value != "tea" || stored[1].Value != "milk" {
		t.Errorf("stored %v, want tea and milk", stored)
	}
}

func TestAnOrderIsChargedBeforeItIsCommitted(t *testing.T) {
	useKlamm(t)
	klamm(t, "POST", "/seed", body{"topics": body{"orders": body{"messages": []string{"coffee"}}}})
	hold := klamm(t, "POST", "/faults", body{
		"kind": "hold", "api": "OffsetCommit", "groupId": "billing",
	})
	charged := make(chan string, 1)
	billed := make(chan error, 1)

	go func() { billed <- BillNext(t.Context(), func(order string) { charged <- order }) }()

	klamm(t, "POST", fmt.Sprint("/faults/", hold.ID, "/hit"), body{"timeoutMs": 60_000})
	if len(charged) == 0 {
		t.Fatal("the order is being committed, but was not charged")
	}
	if order := <-charged; order != "coffee" {
		t.Errorf("charged %s, want coffee", order)
	}
	klamm(t, "POST", fmt.Sprint("/faults/", hold.ID, "/release"), nil)
	must(t, <-billed)
	klamm(t, "POST", "/wait/zero-lag", body{"groupId": "billing", "topics": []string{"orders"}})
}
