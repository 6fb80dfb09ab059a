/** Stands in for the code that Connect's generator makes of `rpc Pay(Order) returns (Receipt)`. */
import { createFileRegistry, fromJson } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';

const message = (name, field) => ({
  name,
  field: [{ name: field, jsonName: field, number: 1, type: 'TYPE_STRING' }],
});
const method = [{ name: 'Pay', inputType: '.shop.Order', outputType: '.shop.Receipt' }];
const file = fromJson(FileDescriptorProtoSchema, {
  name: 'payments.proto',
  package: 'shop',
  syntax: 'proto3',
  messageType: [message('Order', 'id'), message('Receipt', 'text')],
  service: [{ name: 'Payments', method }],
});

export const Payments = createFileRegistry(file, () => undefined).getService('shop.Payments');
