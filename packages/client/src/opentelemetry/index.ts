// @klamm/client/opentelemetry: spans for producer sends and consumer handlers. Only this entry
// point requires @opentelemetry/api.

export { contextOf } from './propagation.ts'
export { type TracingOptions, traceClients } from './tracing.ts'
