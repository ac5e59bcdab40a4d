// Config values, which Kafka expects as strings.

/** The value of a config. Numbers and booleans are sent as text. */
export type ConfigValue = string | number | boolean
