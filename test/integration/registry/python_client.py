# Writes and reads records with confluent-kafka's serializers, one JSON request per line.

import json
import sys

from confluent_kafka import OFFSET_BEGINNING, DeserializingConsumer, SerializingProducer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

url, brokers = sys.argv[1:]


def order_class(shape):
    """The class that protoc would generate."""
    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    order = file.message_type.add(name="Order")
    for number, name in enumerate(["id", *shape["fields"]], 1):
        is_int = number == 1 and shape["idType"] == "int"
        kind = field.TYPE_INT32 if is_int else field.TYPE_STRING
        order.field.add(name=name, number=number, label=field.LABEL_OPTIONAL, type=kind)
    added = descriptor_pool.DescriptorPool().AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(added.message_types_by_name["Order"])


def write(registry, type, topic, shape, value, schema):
    if type == "PROTOBUF":
        order = order_class(shape)
        serializer, value = ProtobufSerializer(order, registry), order(**value)
    elif type == "AVRO":
        serializer = AvroSerializer(registry, schema)
    else:
        serializer = JSONSerializer(schema, registry)
    producer = SerializingProducer({"bootstrap.servers": brokers, "value.serializer": serializer})
    errors = []
    producer.produce(topic, value=value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None], errors
    return []


def read(registry, type, topic, count):
    if type == "PROTOBUF":
        # A Python consumer has the class of one version: here the latest, from the registry's text.
        text = registry.get_latest_version(f"{topic}-value").schema.schema_str
        words = text.split()
        fields = [words[i + 1] for i, word in enumerate(words) if word == "string"]
        order = order_class({"idType": "int", "fields": fields})
        deserializer = ProtobufDeserializer(order, {}, registry)
    elif type == "AVRO":
        deserializer = AvroDeserializer(registry)
    else:
        deserializer = JSONDeserializer(None, schema_registry_client=registry)
    config = {"bootstrap.servers": brokers, "group.id": "python", "enable.auto.commit": False}
    consumer = DeserializingConsumer({**config, "value.deserializer": deserializer})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    values = [consumer.poll().value() for _ in range(count)]
    consumer.close()
    return [json_format.MessageToDict(each) for each in values] if type == "PROTOBUF" else values


for line in sys.stdin:
    request = json.loads(line)
    try:
        action = read if "count" in request else write
        answer = {"values": action(SchemaRegistryClient({"url": url}), **request)}
    except Exception as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
