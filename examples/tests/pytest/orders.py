"""The program under test. It knows nothing of Klamm."""

import os

from confluent_kafka import Consumer, KafkaException, Producer


def place_orders(*orders):
    """Returns when the cluster has stored the orders."""
    producer = Producer(
        {
            "bootstrap.servers": os.environ["KAFKA_BROKERS"],
            # librdkafka's default is False, which stores an order twice if a response is lost.
            "enable.idempotence": True,
            "message.timeout.ms": 60_000,
        }
    )
    errors = []
    for order in orders:
        producer.produce("orders", order, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    for error in filter(None, errors):
        raise KafkaException(error)


def bill_next_order(charge):
    """Charges the next order, and only then commits it."""
    consumer = Consumer(
        {
            "bootstrap.servers": os.environ["KAFKA_BROKERS"],
            "group.id": "billing",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )
    try:
        consumer.subscribe(["orders"])
        message = consumer.poll(60)
        if message is None:
            raise TimeoutError("no order arrived")
        if message.error():
            raise KafkaException(message.error())
        charge(message.value().decode())
        consumer.commit(message, asynchronous=False)
    finally:
        consumer.close()
