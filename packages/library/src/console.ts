// `klamm/console`: the web console, on a port of its own or as a request handler.

export * from '@klamm/console'
