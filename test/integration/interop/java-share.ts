// Scenarios for Apache Kafka's tools: kafka-share-groups, kafka-groups and the console share
// consumer.

import assert from 'node:assert/strict'
import { eventually } from '../eventually.ts'
import { runTool } from './java.ts'
import type { Site } from './site.ts'

/** A topic with one partition and six records, and a share group with the same name. */
async function prepare(site: Site) {
  const name = await site.newTopic()
  await site.producer.send({ topic: name, messages: [...'abcdef'].map(value => ({ value })) })
  const tool = (...args: string[]) =>
    runTool(site.brokers, 'consumer.group.ShareGroupCommand', ['--group', name, ...args])
  const reset = (...target: string[]) =>
    tool('--reset-offsets', '--topic', name, ...target, '--execute')
  const offsets = async () => {
    const [row] = rowsOf(await tool('--describe', '--offsets'))
    return [row?.['START-OFFSET'], row?.LAG]
  }
  return { name, tool, reset, offsets }
}

/** Parses a table that a tool prints. */
function rowsOf(output: string): Record<string, string | undefined>[] {
  const lines = output.split('\n').filter(line => line.trim() !== '')
  const [header = [], ...rows] = lines
    .slice(lines.findIndex(line => line.startsWith('GROUP')))
    .map(line => line.trim().split(/\s+/))
  return rows.map(cells => Object.fromEntries(header.map((column, i) => [column, cells[i]])))
}

async function administer(site: Site): Promise<void> {
  const { name, tool, reset, offsets } = await prepare(site)
  await reset('--to-offset', '2')
  assert.deepEqual(await offsets(), ['2', '4'])
  const listed = rowsOf(await runTool(site.brokers, 'GroupsCommand', ['--list', '--share']))
  assert.equal(listed.find(row => row.GROUP === name)?.TYPE, 'Share')
  assert.match(await tool('--describe', '--state'), /\bEmpty\b/)
  await tool('--delete-offsets', '--topic', name)
  assert.deepEqual(await site.admin.fetchShareOffsets({ groupId: name }), [])
  await tool('--delete')
  assert.ok(!(await site.admin.listGroups()).some(({ groupId }) => groupId === name))
}

async function describeMembers(site: Site): Promise<void> {
  const { name, tool } = await prepare(site)
  await using consumer = site.kafka.shareConsumer({ groupId: name, topics: [name] })
  const running = consumer.run({ eachMessage() {} })
  await eventually(async () => {
    const [group] = await site.admin.describeShareGroups([name], { failures: 'return' })
    return group?.value?.members[0]?.assignment[0]
  }, 'an assignment')
  const [member] = rowsOf(await tool('--describe', '--members'))
  assert.equal(member?.ASSIGNMENT, `${name}:0`)
  assert.match(await tool('--delete').catch(String), /GroupNotEmptyException/)
  await consumer.close()
  await running
}

async function consume(site: Site): Promise<void> {
  const { name, reset, offsets } = await prepare(site)
  const read = async (count: number) => {
    const args = [
      '--group',
      name,
      '--topic',
      name,
      '--max-messages',
      `${count}`,
      '--timeout-ms',
      '60000',
    ]
    const output = await runTool(site.brokers, 'consumer.ConsoleShareConsumer', args)
    return output.replaceAll('\n', '')
  }
  await reset('--to-earliest')
  assert.equal(await read(6), 'abcdef')
  assert.deepEqual(await offsets(), ['6', '0'])
  await reset('--to-offset', '4')
  assert.equal(await read(2), 'ef')
}

export const javaShareScenarios = {
  'kafka-share-groups resets, describes and deletes offsets and groups': administer,
  'kafka-share-groups describes members, and does not delete their group': describeMembers,
  'the console share consumer accepts records, and reads them again after a reset': consume,
}
