// Test doubles that were written for 0.6.0 lack the later members, and must still compile.

import { expectTypeOf, test } from 'vitest'
import type { defineTopic } from './define-topic.ts'
import type { AnyEvents, TopicDefinition, TopicEvent, TopicSubscription } from './types.ts'

type Defined = ReturnType<typeof defineTopic<AnyEvents>>

test('a double may lack the later members, which a program uses without a check', () => {
  type Double = Omit<TopicSubscription, 'deliverPassedOver' | 'dropPassedOver'>
  expectTypeOf<Double>().toExtend<ReturnType<Defined['subscription']>>()
  expectTypeOf((topic: TopicDefinition<AnyEvents>): Defined => topic).toBeFunction()
  expectTypeOf<Omit<TopicEvent, 'eventId' | 'isLate'>>().toExtend<TopicEvent>()
  expectTypeOf((own: TopicSubscription) => own.dropPassedOver()).returns.resolves.toBeNumber()
})
