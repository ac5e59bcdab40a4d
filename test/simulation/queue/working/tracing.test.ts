// The spans and the baggage of a job with steps, with the real OpenTelemetry SDK.

import { expect, test } from 'vitest'
import { Sdk } from '../../../../packages/client/src/opentelemetry/testing/sdk.ts'
import { onStore } from '../world.ts'

test(
  'steps and further jobs keep the span of their caller, and the baggage also after a wait',
  onStore(async (kafka, world) => {
    using sdk = new Sdk()
    const tenants: unknown[] = []
    const note = () => tenants.push(sdk.tenant)
    const [orders, mails] = [await kafka.queue('orders'), await kafka.queue('mails')]
    let ownId = ''
    mails.worker(note)
    orders.worker(async (_, { step, enqueue }) => {
      await step.sleep('rest', 1_000)
      await sdk.tracer.startActiveSpan('own', async span => {
        ownId = span.spanContext().spanId
        await step.run('charge', note)
        void step.invoke('invoked', mails)
        enqueue(mails, 'enqueued', 1)
      })
    })
    await sdk.withTenant('acme', () => orders.add('a', 1))
    await world.until(() => tenants.length === 3)
    expect(tenants).toEqual(['acme', 'acme', 'acme'])
    const inside = sdk.spans.filter(span => span.parentSpanContext?.spanId === ownId)
    expect(inside.map(({ name }) => name)).toEqual(['step charge', 'send mails', 'send mails'])
  }),
)
