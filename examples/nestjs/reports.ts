// A queue, its processor and its HTTP API. Nothing here is specific to Klamm.
//
//   POST /reports {pages, isFlaky}  202, with the id of the job
//   GET /reports/:id                its state and result

import { setTimeout } from 'node:timers/promises'
import { BullMQAdapter } from '@bull-board/api/bullMQAdapter'
import { BullBoardModule } from '@bull-board/nestjs'
import { BullModule, InjectQueue, OnWorkerEvent, Processor, WorkerHost } from '@nestjs/bullmq'
import {
  Body,
  Controller,
  Get,
  HttpCode,
  Logger,
  Module,
  NotFoundException,
  Param,
  ParseIntPipe,
  Post,
} from '@nestjs/common'
import type { Job, Queue } from 'bullmq'

interface Report {
  readonly pages: number
  /** Fails the first time, so that there is something to retry. */
  readonly isFlaky: boolean
}

// The jobs of a killed instance run again when their locks have expired: by default after 30 s.
@Processor('reports', {
  concurrency: 10,
  lockDuration: 6_000,
  stalledInterval: 2_000,
  maxStalledCount: 5,
})
class ReportsProcessor extends WorkerHost {
  async process(job: Job<Report>): Promise<string> {
    const { pages, isFlaky } = job.data
    await job.log(`started by process ${process.pid}`)
    if (isFlaky && job.attemptsMade === 0) throw new Error('the printer is out of paper')
    for (let page = 1; page <= pages; page++) {
      await setTimeout(100)
      await job.updateProgress(Math.round((100 * page) / pages))
    }
    return `${pages} pages`
  }

  @OnWorkerEvent('error')
  onError(error: Error): void {
    Logger.error(error.message)
  }

  @OnWorkerEvent('closed')
  onClosed(): void {
    Logger.log('the worker has closed')
  }
}

@Controller('reports')
class ReportsController {
  @InjectQueue('reports') private readonly queue!: Queue<Report>

  @Post()
  @HttpCode(202)
  async order(@Body('pages', ParseIntPipe) pages: number, @Body('isFlaky') isFlaky: unknown) {
    const { id } = await this.queue.add('render', { pages, isFlaky: isFlaky === true })
    return { id }
  }

  @Get(':id')
  async status(@Param('id') id: string) {
    const state = await this.queue.getJobState(id)
    const job = await this.queue.getJob(id)
    if (job === undefined) throw new NotFoundException()
    return { state, starts: job.attemptsStarted, result: job.returnvalue }
  }
}

@Module({
  imports: [
    BullModule.registerQueue({ name: 'reports', defaultJobOptions: { removeOnComplete: 100_000 } }),
    BullBoardModule.forFeature({ name: 'reports', adapter: BullMQAdapter }),
  ],
  providers: [ReportsProcessor],
  controllers: [ReportsController],
})
export class ReportsModule {}
