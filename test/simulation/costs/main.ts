// npm run bench -- messages: the frames, flushes and timers of a simulated service.

import { Command } from 'commander'
import { parseCount, parseSeed } from '../options.ts'
import type { Counts } from './meter.ts'
import { serviceCosts } from './service.ts'

const { rate, ...load } = new Command('messages')
  .description('counts the frames, flushes and timers of three simulated instances')
  .option('--rate <jobs>', 'jobs per second', parseCount, 30)
  .option('--seconds <seconds>', 'simulated seconds', parseCount, 30)
  .option('--queues <count>', 'how many queues', parseCount, 20)
  .option('--seed <seed>', 'the seed', parseSeed, 1)
  .parse()
  .opts<{ rate: number; seconds: number; queues: number; seed: number }>()

function printRow(name: string, count: number): void {
  const cells = [count / load.seconds, count / load.seconds / rate]
  process.stdout.write(`${cells.map(each => each.toFixed(2).padStart(9)).join('')}  ${name}\n`)
}

function print(title: string, counts: Counts): void {
  printRow(title, counts.total)
  for (const [kind, count] of [...counts].sort((a, b) => b[1] - a[1])) printRow(`  ${kind}`, count)
}

const costs = await serviceCosts({ ...load, jobsPerSecond: rate, namesTimers: true })
process.stdout.write(' a second    a job\n')
print("frames on the brokers' listeners", costs.requests)
print('frames on connections that brokers have opened', costs.responses)
print('flushes', costs.flushes)
print('timers of brokers and clients', costs.timers)
