// A NestJS event handler returns before its write has ended. Node cannot run the syntax of
// decorators, so they are called as functions.

import { createRequire } from 'node:module'
import { chargeOnce, db, isFixed } from './common.ts'

const load = createRequire(`${process.env.NEST_HOME}/`)
const { Controller, Module } = load('@nestjs/common')
const { NestFactory } = load('@nestjs/core')
const { EventPattern, Transport } = load('@nestjs/microservices')

class Billing {
  async onOrder(id: string): Promise<void> {
    const charging = db.query(chargeOnce, [id])
    if (isFixed) await charging
  }
}
class Application {}

const { prototype } = Billing
EventPattern('orders')(prototype, 'onOrder', Object.getOwnPropertyDescriptor(prototype, 'onOrder'))
Controller()(Billing)
Module({ controllers: [Billing] })(Application)

const client = { brokers: `${process.env.KAFKA_BROKERS}`.split(',') }
const options = { transport: Transport.KAFKA, options: { client } }
await (await NestFactory.createMicroservice(Application, options)).listen()
