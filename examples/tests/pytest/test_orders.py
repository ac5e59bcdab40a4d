from concurrent.futures import ThreadPoolExecutor

from orders import bill_next_order, place_orders


def stored(klamm, count):
    result = klamm("POST", "/wait/records", topic="orders", count=count)
    return [record["value"] for record in result["records"]]


def test_an_order_is_stored_once_although_the_response_is_lost(klamm):
    fault = klamm(
        "POST", "/faults", kind="answer", api="Produce", topic="orders", loses="answer", count=1
    )

    place_orders("tea")
    place_orders("milk")

    assert klamm("GET", f"/faults/{fault['id']}")["hits"] == 1
    assert stored(klamm, 2) == ["tea", "milk"]


def test_an_order_is_charged_before_it_is_committed(klamm):
    klamm("POST", "/seed", topics={"orders": {"messages": ["coffee"]}})
    hold = klamm("POST", "/faults", kind="hold", api="OffsetCommit", groupId="billing")
    charged = []

    with ThreadPoolExecutor() as pool:
        billing = pool.submit(bill_next_order, charged.append)
        try:
            klamm("POST", f"/faults/{hold['id']}/hit", timeoutMs=60_000)
            assert charged == ["coffee"]
        finally:
            klamm("POST", f"/faults/{hold['id']}/release")
        billing.result()

    klamm("POST", "/wait/zero-lag", groupId="billing", topics=["orders"])


def test_orders_are_accepted_after_their_leader_crashed(klamm):
    klamm("POST", "/move-leader", topic="orders", to=2)
    klamm("POST", "/brokers/2/kill")

    place_orders("cocoa")

    assert stored(klamm, 1) == ["cocoa"]
