// The `Kafka` class of the KafkaJS-compatible API, which creates producers, consumers and admin
// clients.

import { nodeClock } from '../default-env.ts'
import { Admin, type AdminConfig } from './admin/admin.ts'
import { withBoundMethods } from './bound-methods.ts'
import { logLevel } from './constants.ts'
import { Consumer } from './consumer/consumer.ts'
import type { ConsumerConfig } from './consumer/run-config.ts'
import { consoleLogCreator, createLogger, type Logger } from './logger.ts'
import { configOfCaller, type KafkaConfig, type Shared } from './options.ts'
import { Producer, type ProducerConfig } from './producer/producer.ts'
import { checkOptions } from './unknown-options.ts'

/** KafkaJS's entry point: creates producers, consumers and admin clients. */
export class Kafka {
  readonly #shared: Shared

  /**
   * Does not connect, and does not validate the options. An unsupported option causes a
   * KafkaJSNonRetriableError when a client connects.
   */
  constructor(config: KafkaConfig) {
    checkOptions('Kafka()', config)
    const { env, logLevel: level = logLevel.INFO, logCreator = consoleLogCreator } = config
    const clock = env?.clock ?? nodeClock
    this.#shared = {
      // One instance can serve all programs of a simulation.
      get config() {
        return configOfCaller(config)
      },
      get clock() {
        return this.config.env?.clock ?? clock
      },
      logger: createLogger({ clock, level, logCreator }),
    }
  }

  /** Creates a producer, which is not connected yet. */
  producer(config: ProducerConfig = {}): Producer {
    checkOptions('producer()', config)
    return withBoundMethods(new Producer(this.#shared, config))
  }

  /** Creates a consumer, which is not connected yet. */
  consumer(config: ConsumerConfig): Consumer {
    checkOptions('consumer()', config)
    return withBoundMethods(new Consumer(this.#shared, config))
  }

  /** Creates an admin client, which is not connected yet. */
  admin(config: AdminConfig = {}): Admin {
    checkOptions('admin()', config)
    return withBoundMethods(new Admin(this.#shared, config))
  }

  /** Returns the root logger. */
  logger(): Logger {
    return this.#shared.logger
  }
}
