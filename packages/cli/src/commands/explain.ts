// klamm explain: diagnoses why a group, queue or topic is stuck.

import { styleText } from 'node:util'
import {
  defaultWindowMs,
  type ExplainKind,
  type Explanation,
  explain,
  type Finding,
  maxWindowMs,
  minWindowMs,
} from '@klamm/inspect'
import { Command, InvalidArgumentError, Option } from 'commander'
import { duration } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import {
  isHumanReadable,
  oneLine,
  printJson,
  printStatus,
  write,
  writeFormatted,
} from '../output.ts'
import { AdminCommand } from './admin-command.ts'

const descriptions: Readonly<Record<ExplainKind, string>> = {
  group: 'diagnose why a consumer group or share group is stuck or behind',
  queue: 'diagnose why the jobs of a queue do not finish',
  topic: 'diagnose why clients cannot write to or read from a topic',
}

export function explainCommand(): Command {
  return new Command('explain')
    .description('diagnose a group, queue or topic; exit code 10 if it has a problem')
    .addCommand(subcommand('group'))
    .addCommand(subcommand('queue'))
    .addCommand(subcommand('topic'))
}

function subcommand(kind: ExplainKind): Command {
  return new AdminCommand(kind)
    .description(descriptions[kind])
    .argument(`<${kind}>`)
    .addOption(
      new Option('--window <duration>', 'how long to observe, from 1s to 60s')
        .argParser(windowMs)
        .default(defaultWindowMs, '10s'),
    )
    .connected(async ({ globals, kafka }, name: string, { window }: { window: number }) => {
      if (isHumanReadable(globals)) printStatus(`observing ${kind} ${name} for ${window / 1_000} s`)
      await using core = kafka.core()
      const explanation = await explain(core, { kind, name, windowMs: window })
      if (isHumanReadable(globals)) print(explanation)
      else printJson(explanation)
      const { severity } = explanation.diagnosis
      if (severity === 'problem') throw new Exit('unhealthy')
      if (severity === 'unknown') throw new Exit('failed')
    })
}

function windowMs(text: string): number {
  const ms = duration(text)
  if (ms >= minWindowMs && ms <= maxWindowMs) return ms
  throw new InvalidArgumentError('must be between 1s and 60s')
}

function print({ diagnosis, others, unchecked }: Explanation): void {
  printFinding(diagnosis, diagnosis.severity)
  for (const finding of others) {
    write('')
    printFinding(finding, `also (${finding.severity})`)
  }
  if (unchecked.length > 0) write('')
  for (const { what, reason } of unchecked) write(`could not check ${what}: ${reason}`)
}

function printFinding({ summary, evidence, nextStep }: Finding, label: string): void {
  writeFormatted(`${styleText('bold', `${label}:`)} ${oneLine(summary)}`)
  for (const fact of evidence) write(`  - ${fact}`)
  if (nextStep !== null) writeFormatted(`${styleText('bold', 'next step:')} ${oneLine(nextStep)}`)
}
