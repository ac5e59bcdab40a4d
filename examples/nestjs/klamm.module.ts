// Starts this instance's broker, and makes it BullMQ's backend.

import { BullModule } from '@nestjs/bullmq'
import { Global, Module } from '@nestjs/common'
import { setDefaultBackendFactory } from 'bullmq'
import { type ServiceBroker, startBroker } from 'klamm'
import { klammBackend } from 'klamm/bullmq'

export const BROKER = Symbol('broker')

/** Variables such as KLAMM_BROKER_JOIN make the instances form a cluster. */
function start(): Promise<ServiceBroker> {
  return startBroker({ dataDirectory: process.env.DATA ?? 'data' })
}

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
export class KlammModule {}
