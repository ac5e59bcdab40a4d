// The files that a schema may import without a reference, because Confluent's clients register
// none of them: Protobuf's well-known types, Google's common types, and Confluent's own.

import * as wkt from '@bufbuild/protobuf/wkt'

export const compiledFiles: ReadonlyMap<string, wkt.FileDescriptorProto> = new Map(
  [
    wkt.file_google_protobuf_any,
    wkt.file_google_protobuf_api,
    wkt.file_google_protobuf_compiler_plugin,
    wkt.file_google_protobuf_cpp_features,
    wkt.file_google_protobuf_descriptor,
    wkt.file_google_protobuf_duration,
    wkt.file_google_protobuf_empty,
    wkt.file_google_protobuf_field_mask,
    wkt.file_google_protobuf_go_features,
    wkt.file_google_protobuf_java_features,
    wkt.file_google_protobuf_source_context,
    wkt.file_google_protobuf_struct,
    wkt.file_google_protobuf_timestamp,
    wkt.file_google_protobuf_type,
    wkt.file_google_protobuf_wrappers,
  ].map(({ proto }) => [proto.name, proto]),
)

/** Numbers the fields from 1. */
function message(name: string, fields: string, more = ''): string {
  const numbered = fields.split(/,\s+/).map((field, index) => `${field} = ${index + 1};`)
  return `message ${name} { ${numbered.join(' ')} ${more} }`
}

function enumeration(name: string, unspecified: string, values: string): string {
  const all = [`${unspecified}_UNSPECIFIED`, ...values.split(/\s+/)]
  return `enum ${name} { ${all.map((value, index) => `${value} = ${index};`).join(' ')} }`
}

const uses = (name: string): string => `import "google/protobuf/${name}.proto";`
const time = 'int32 hours, int32 minutes, int32 seconds, int32 nanos'
const date = 'int32 year, int32 month, int32 day'

const bodies: Readonly<Record<string, string>> = {
  'confluent/meta': [
    uses('descriptor'),
    message(
      'Meta',
      'string doc, map<string,string> params, repeated string tags, repeated Rule rules',
    ),
    message('Rule', 'string name, string doc, string expr, string sql'),
    ...Object.entries({
      file: 'File',
      message: 'Message',
      field: 'Field',
      enum: 'Enum',
      enum_value: 'EnumValue',
    }).map(
      ([name, owner]) => `extend google.protobuf.${owner}Options { Meta ${name}_meta = 1088; }`,
    ),
  ].join(' '),
  'confluent/type/decimal': message('Decimal', 'bytes value, uint32 precision, int32 scale'),
  'confluent/type/variant': message('Variant', 'bytes metadata, bytes value'),
  'google/type/calendar_period': enumeration(
    'CalendarPeriod',
    'CALENDAR_PERIOD',
    'DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  'google/type/color':
    uses('wrappers') +
    message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha'),
  'google/type/date': message('Date', date),
  'google/type/datetime':
    uses('duration') +
    message(
      'DateTime',
      `${date}, ${time}`,
      'oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }',
    ) +
    message('TimeZone', 'string id, string version'),
  'google/type/dayofweek': enumeration(
    'DayOfWeek',
    'DAY_OF_WEEK',
    'MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  'google/type/decimal': message('Decimal', 'string value'),
  'google/type/expr': message(
    'Expr',
    'string expression, string title, string description, string location',
  ),
  'google/type/fraction': message('Fraction', 'int64 numerator, int64 denominator'),
  'google/type/interval':
    uses('timestamp') +
    message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time'),
  'google/type/latlng': message('LatLng', 'double latitude, double longitude'),
  'google/type/localized_text': message('LocalizedText', 'string text, string language_code'),
  'google/type/money': message('Money', 'string currency_code, int64 units, int32 nanos'),
  'google/type/month': enumeration(
    'Month',
    'MONTH',
    'JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  'google/type/phone_number': `message PhoneNumber {
    ${message('ShortCode', 'string region_code, string number')}
    oneof kind { string e164_number = 1; ShortCode short_code = 2; }
    string extension = 3;
  }`,
  'google/type/postal_address': message(
    'PostalAddress',
    `int32 revision, string region_code, string language_code, string postal_code,
      string sorting_code, string administrative_area, string locality, string sublocality,
      repeated string address_lines, repeated string recipients, string organization`,
  ),
  'google/type/quaternion': message('Quaternion', 'double x, double y, double z, double w'),
  'google/type/timeofday': message('TimeOfDay', time),
}

export const textFiles: ReadonlyMap<string, string> = new Map(
  Object.entries(bodies).map(([path, body]) => [
    `${path}.proto`,
    `syntax = "proto3"; package ${path.split('/').slice(0, -1).join('.')}; ${body}`,
  ]),
)
