// `klamm/opentelemetry`: tracing for producers and consumers.

export * from '@klamm/client/opentelemetry'
