// For each format, a schema that uses most of its features, and a value of it.

import type { SchemaType } from '../format.ts'

export const examples: Record<SchemaType, { readonly schema: string; readonly value: unknown }> = {
  AVRO: {
    schema: `{"type":"record","name":"a.R","aliases":["Q"],"fields":[
      {"name":"n","type":{"type":"long","logicalType":"timestamp-millis"},"default":1},
      {"name":"u","type":["null","R",{"type":"map","values":"bytes"}],"default":null},
      {"name":"e","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"},"order":"ignore"},
      {"name":"l","type":{"type":"array","items":{"type":"fixed","name":"F","size":1}},"default":["x"]}]}`,
    value: { n: 2, u: { 'a.R': { n: 1, u: null, e: 'A', l: [] } }, e: 'A', l: [] },
  },
  JSON: {
    schema: `{"$schema":"https://json-schema.org/draft/2020-12/schema","$id":"a.json","type":"object",
      "properties":{"n":{"type":["integer","null"],"multipleOf":2},"u":{"oneOf":[{"$ref":"#"},{"const":1}]},
      "l":{"prefixItems":[{"enum":["A"]}],"items":{"pattern":"^x","format":"email"}}},"required":["n"],
      "patternProperties":{"^z":{"not":{"minLength":1}}},"dependencies":{"u":["n"]},"unevaluatedProperties":false}`,
    value: { n: 2, u: { n: null }, l: ['A'] },
  },
  PROTOBUF: {
    schema: `syntax = "proto2"; package a; import "google/type/date.proto"; option java_package = "a";
      message R { required int64 n = 1 [default = 1, (confluent.field_meta).doc = "d"];
        oneof o { R u = 2; google.type.Date d = 3; } map<int32, E> m = 4; reserved 9, 11 to 12;
        repeated group G = 5 { repeated float f = 1 [packed = true]; } extensions 20 to max; }
      enum E { A = 0; } extend R { optional string x = 20; }
      service S { rpc C (R) returns (stream R); }`,
    value: { n: 2, u: { n: 1, m: {}, g: [] }, m: { 1: 'A' }, g: [{ f: [0.5] }] },
  },
}
