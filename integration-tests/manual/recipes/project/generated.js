/** The service of `payments_pb.js`, as a generator for grpc-js defines it. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Payments } from './payments_pb.js';

const { input, output } = Payments.method.pay;
const serializer = (schema) => (value) => Buffer.from(toBinary(schema, create(schema, value)));

export const PaymentsService = {
  pay: {
    path: '/shop.Payments/Pay',
    requestSerialize: serializer(input),
    requestDeserialize: (bytes) => fromBinary(input, bytes),
    responseSerialize: serializer(output),
    responseDeserialize: (bytes) => fromBinary(output, bytes),
  },
};
