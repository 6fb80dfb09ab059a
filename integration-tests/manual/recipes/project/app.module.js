/** The module of the NestJS recipe. Node.js has no decorators, so it calls them as functions. */
import { Body, Controller, Module, Post } from '@nestjs/common';
import { database, guard, pay } from './service.js';

class Payments {
  pay(order) {
    return pay(order, guard.leadership());
  }
}
Body()(Payments.prototype, 'pay', 0);
Post()(Payments.prototype, 'pay', Object.getOwnPropertyDescriptor(Payments.prototype, 'pay'));
Controller('payments')(Payments);

export class AppModule {
  onModuleDestroy() {
    return database.end();
  }
}
Module({ controllers: [Payments] })(AppModule);
