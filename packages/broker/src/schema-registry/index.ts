// The entry point of the schema registry, which only brokers that have it load.

import { RegistryFront } from './registry-front.ts'
import type { RegistryContext, RegistryService } from './registry-service.ts'
import { SchemaCoordinator } from './schema-coordinator.ts'
import type { RunSchemaTask } from './schema-tasks.ts'

export { anonymous, type Principal, type Sender } from '../security/principal.ts'
export { RegistryError } from './core/errors.ts'
export type { RegistryFront, RestResponse } from './registry-front.ts'
export { SchemaThread } from './schema-thread.ts'

export interface RegistryServer extends AsyncDisposable {
  readonly port: number
}

export interface RegistryOptions {
  /** Parses and compares schemas. The registry disposes of it. */
  readonly tasks: { readonly run: RunSchemaTask } & Partial<AsyncDisposable>
  /** Makes the API reachable. */
  readonly serve: (front: RegistryFront) => Promise<RegistryServer>
}

/** Returns the `schemaRegistry` option of a broker. */
export function schemaRegistry({ tasks, serve }: RegistryOptions) {
  return (context: RegistryContext): RegistryService => {
    const coordinator = new SchemaCoordinator(context, tasks.run)
    const front = new RegistryFront(context)
    let server: RegistryServer | undefined
    const closeClients = async (): Promise<void> => {
      await using _server = server
      server = undefined
    }
    return {
      name: 'schema registry',
      publish(changes) {
        coordinator.metadataChanged()
        front.metadataChanged(changes)
      },
      leadershipChanged: (partition, leads) => coordinator.leadershipChanged(partition, leads),
      answer: (request, signal) => coordinator.answer(request, signal),
      checkIds: front.checkIds,
      async listen() {
        server = await serve(front)
        return server.port
      },
      closeClients,
      async [Symbol.asyncDispose]() {
        front.close()
        await closeClients()
        await coordinator[Symbol.asyncDispose]()
        await tasks[Symbol.asyncDispose]?.()
      },
    }
  }
}
