// Config values, which Kafka expects as strings.

export type ConfigValue = string | number | boolean

export function textOf(value: ConfigValue): string {
  return `${value}`
}
