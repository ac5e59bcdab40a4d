// A NestJS application whose BullMQ queue is stored in the application's own instances.

import 'reflect-metadata'
import { ExpressAdapter } from '@bull-board/express'
import { BullBoardModule } from '@bull-board/nestjs'
import {
  Controller,
  Get,
  Inject,
  Logger,
  Module,
  ServiceUnavailableException,
} from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import type { ServiceBroker } from 'klamm'
import { BROKER, KlammModule } from './klamm.module.ts'
import { ReportsModule } from './reports.ts'

@Controller('ready')
class ReadyController {
  @Inject(BROKER) private readonly broker!: ServiceBroker

  /** Like /readyz, but with the reasons. */
  @Get()
  async ready() {
    const health = await this.broker.health()
    if (!health.isReady) throw new ServiceUnavailableException(health)
    return health
  }
}

@Module({
  imports: [
    KlammModule,
    BullBoardModule.forRoot({
      route: '/queues',
      adapter: ExpressAdapter,
      boardOptions: { uiConfig: { hideRedisDetails: true } },
    }),
    ReportsModule,
  ],
  controllers: [ReadyController],
})
class AppModule {}

const app = await NestFactory.create(AppModule)
const broker = app.get<ServiceBroker>(BROKER)
app.use(broker.probes)
// In place of enableShutdownHooks(), so that the modules close after the requests and the jobs.
broker.closeOnSignal({
  server: app.getHttpServer(),
  resources: () => app.close().then(() => Logger.log('closing the broker')),
})
// bull-board has no login, so this listens on loopback only.
await app.listen(Number(process.env.PORT ?? 8080), '127.0.0.1')
console.log(`bull-board: ${await app.getUrl()}/queues`)
