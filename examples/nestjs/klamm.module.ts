// Runs this instance's broker for as long as the application runs, and makes it BullMQ's backend.

import { BullModule } from '@nestjs/bullmq'
import { Global, Inject, Logger, Module, type OnApplicationShutdown } from '@nestjs/common'
import { setDefaultBackendFactory } from 'bullmq'
import { type ServiceBroker, startBroker } from 'klamm'
import { klammBackend } from 'klamm/bullmq'

export const BROKER = Symbol('broker')

/** Variables such as KLAMM_BROKER_JOIN make the instances form a cluster. */
async function start(): Promise<ServiceBroker> {
  const broker = await startBroker({ dataDirectory: process.env.DATA ?? 'data' })
  await broker.ready()
  return broker
}

/**
 * Import it first. Nest shuts global modules down last, and in the reverse order of their imports,
 * so BullMQ's workers have finished their jobs when the broker closes.
 */
@Global()
@Module({
  imports: [
    // Every queue and worker needs these options, so none is created before the backend is set.
    BullModule.forRootAsync({
      inject: [BROKER],
      useFactory(broker: ServiceBroker) {
        setDefaultBackendFactory(klammBackend(broker.client()))
        return { connection: {} }
      },
    }),
  ],
  providers: [{ provide: BROKER, useFactory: start }],
  exports: [BROKER],
})
export class KlammModule implements OnApplicationShutdown {
  @Inject(BROKER) private readonly broker!: ServiceBroker

  async onApplicationShutdown(): Promise<void> {
    Logger.log('closing the broker')
    await this.broker.close()
  }
}
