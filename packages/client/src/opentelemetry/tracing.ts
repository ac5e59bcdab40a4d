// Turns the client's diagnostics events into spans that follow OpenTelemetry's semantic conventions
// for messaging. Records carry the context of their `send` span in their headers, so that the
// consumer's span continues the same trace.

import {
  type Attributes,
  context,
  type Link,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  type TracerProvider,
  trace,
} from '@opentelemetry/api'
import { diagnostics, type ProcessEvent, type SendEvent, type StepEvent } from '../diagnostics.ts'
import { KafkaError } from '../errors.ts'
import { checkOptions } from '../option-checks.ts'
import type { RecordMetadata } from '../producer/messages.ts'
import { contextOf } from './propagation.ts'

/** Options of `traceClients`. */
export interface TracingOptions {
  /** Default: the global tracer provider. */
  readonly tracerProvider?: TracerProvider | undefined
}

/** The fields that a tracing channel adds to an event on completion. */
interface Ended {
  readonly error?: unknown
  readonly result?: unknown
}

/**
 * Enables tracing for all clients in this process. Creates a span for every `producer.send()`, and
 * a span around every call of a handler passed to `consumer.run()`. Queues get a span for each
 * `add`, attempt and step. Dispose of the returned object to stop tracing.
 */
export function traceClients(options: TracingOptions = {}): Disposable {
  checkOptions('traceClients', options)
  const { tracerProvider } = options
  const tracer = (tracerProvider ?? trace).getTracer('@klamm/client')
  const spans = new WeakMap<object, Span>()
  const sends = {
    start: (event: SendEvent) => void spans.set(event, startSend(tracer, event)),
    end: () => {},
    asyncStart: () => {},
    asyncEnd(event: SendEvent & Ended) {
      const span = spans.get(event)
      if (event.error === undefined) span?.setAttributes(placeOf(event.result))
      end(span, event)
    },
    error: () => {},
  }
  const handlers = {
    start: (event: ProcessEvent) => void spans.set(event, startProcess(tracer, event)),
    end: () => {},
    asyncStart: () => {},
    asyncEnd: (event: ProcessEvent & Ended) => end(spans.get(event), event),
    error: () => {},
  }
  const steps = {
    ...handlers,
    start: (event: StepEvent) => void spans.set(event, startStep(tracer, event)),
    asyncEnd: (event: StepEvent & Ended) => end(spans.get(event), event),
  }
  diagnostics.jobStep.subscribe(steps)
  diagnostics.producerSend.subscribe(sends)
  diagnostics.consumerProcess.subscribe(handlers)
  return {
    [Symbol.dispose]() {
      diagnostics.jobStep.unsubscribe(steps)
      diagnostics.producerSend.unsubscribe(sends)
      diagnostics.consumerProcess.unsubscribe(handlers)
    },
  }
}

function startSend(tracer: Tracer, { clientId, topic, messages, headers }: SendEvent): Span {
  const attributes = describe('send', clientId, topic, messages)
  const span = tracer.startSpan(`send ${topic}`, { kind: SpanKind.PRODUCER, attributes })
  propagation.inject(trace.setSpan(context.active(), span), headers)
  return span
}

function startProcess(tracer: Tracer, event: ProcessEvent): Span {
  const { clientId, groupId, topic, partition, offset, messages, job } = event
  const [first] = messages
  const isOne = messages.length === 1 && first !== undefined
  const attributes = {
    ...describe('process', clientId, topic, messages.length),
    'messaging.destination.partition.id': `${partition}`,
    ...(groupId === undefined ? {} : { 'messaging.consumer.group.name': groupId }),
    ...(isOne && job === undefined ? { 'messaging.kafka.offset': offset } : {}),
    ...(job && {
      'messaging.message.id': job.id,
      'klamm.job.name': job.name,
      'klamm.job.attempt': job.attemptsMade + 1,
    }),
    ...(isOne && typeof first.key === 'string' ? { 'messaging.kafka.message.key': first.key } : {}),
    ...(isOne && first.value === null ? { 'messaging.kafka.message.tombstone': true } : {}),
  }
  // Do not use the active context as the parent: it belongs to the code that called
  // `consumer.run()`, whose span ended long ago. A job's later runs may be days after it was added,
  // so they start their own traces, and keep only the baggage.
  const sent = isOne ? contextOf(first) : ROOT_CONTEXT
  const parent = job?.isFirstRun === false ? trace.deleteSpan(sent) : sent
  const links = messages.flatMap(linkTo)
  const options = { kind: SpanKind.CONSUMER, attributes, links }
  const span = tracer.startSpan(`process ${topic}`, options, parent)
  const own = trace.setSpan(parent, span)
  event.around = handler => context.with(own, handler)
  return span
}

function startStep(tracer: Tracer, event: StepEvent): Span {
  const { queue, jobId, name } = event
  const attributes = {
    'messaging.destination.name': queue,
    'messaging.message.id': jobId,
    'klamm.step.name': name,
  }
  const span = tracer.startSpan(`step ${name}`, { attributes })
  const own = trace.setSpan(context.active(), span)
  event.around = work => context.with(own, work)
  return span
}

function describe(
  operation: 'send' | 'process',
  clientId: string,
  topic: string,
  count: number,
): Attributes {
  return {
    'messaging.system': 'kafka',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': topic,
    'messaging.client.id': clientId,
    ...(count === 1 ? {} : { 'messaging.batch.message_count': count }),
  }
}

function linkTo(message: ProcessEvent['messages'][number]): Link[] {
  const sent = trace.getSpanContext(contextOf(message))
  return sent === undefined ? [] : [{ context: sent }]
}

/** Returns the partition and offset span attributes, if the `send` contained a single record. */
function placeOf(result: unknown): Attributes {
  const [first, second] = (Array.isArray(result) ? result : []) as Partial<RecordMetadata>[]
  if (first?.partition === undefined || second !== undefined) return {}
  const { partition, offset = -1 } = first
  return {
    'messaging.destination.partition.id': `${partition}`,
    ...(offset < 0 ? {} : { 'messaging.kafka.offset': offset }),
  }
}

function end(span: Span | undefined, { error }: Ended): void {
  if (span === undefined) return
  if (error !== undefined) {
    const type = KafkaError.is(error) ? error.code : error instanceof Error ? error.name : '_OTHER'
    span.setAttribute('error.type', type)
    const message = error instanceof Error ? error.message : `${error}`
    span.setStatus({ code: SpanStatusCode.ERROR, message })
  }
  span.end()
}
