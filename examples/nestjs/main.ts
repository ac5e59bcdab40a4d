// A NestJS application whose BullMQ queue is stored in the application's own instances.

import 'reflect-metadata'
import { ExpressAdapter } from '@bull-board/express'
import { BullBoardModule } from '@bull-board/nestjs'
import { Controller, Get, Inject, Module, ServiceUnavailableException } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import type { ServiceBroker } from 'klamm'
import { BROKER, KlammModule } from './klamm.module.ts'
import { ReportsModule } from './reports.ts'

@Controller('ready')
class ReadyController {
  @Inject(BROKER) private readonly broker!: ServiceBroker

  /** A rolling restart must wait for this before it stops the next instance. */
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
app.enableShutdownHooks()
// bull-board has no login, so this listens on loopback only.
await app.listen(Number(process.env.PORT ?? 8080), '127.0.0.1')
console.log(`bull-board: ${await app.getUrl()}/queues`)
