// The entry point `@klamm/broker/lease`.

export { SingleInstance } from './single-instance.ts'
