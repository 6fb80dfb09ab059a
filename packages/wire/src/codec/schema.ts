/**
 * Each message is declared once, as a table of its fields. The table determines its encoding,
 * decoding, validation and type. Field names are those of the proto file, in camel case.
 * `fields.ts` has the scalar fields, and this file has the combinators.
 *
 * The generated code ignores a field that the proto file lacks. So a table's type also describes the message that it
 * expects there, and `codecOf` compiles only if the proto file has exactly that message.
 */
import { errorIn, WireError, within } from '../base/errors.ts';

/**
 * Converts one value. `write` returns what the generated code encodes, and `read` takes what it decoded.
 *
 * `Proto` is the field's type in the proto file, in the notation of `ProtoMessages`: `bigint` for 64 bits, a union of
 * names for an enum, an object for a message.
 */
export interface Field<Value, Proto> {
  /** Never set. As both parameter and result, `Proto` matches neither a wider nor a narrower type. */
  readonly proto?: (type: Proto) => Proto;
  /** The name in the proto file, if it differs from the name in the table. */
  readonly rawName?: string;
  readonly write: (value: Value) => unknown;
  /**
   * The parameter's type is `never` so that each field can declare its own raw type. The proto file
   * guarantees that the value has that type.
   *
   * @throws WireError or InvalidValueError
   */
  readonly read: (raw: never) => Value;
}

export type AnyField = Pick<Field<never, never>, 'rawName' | 'write'> & {
  readonly read: (raw: never) => unknown;
};

/** The TypeScript type of the value that the schema of a field or of a message reads. */
export type ValueOf<Of> = Of extends { readonly read: (raw: never) => infer Value } ? Value : never;

type ProtoOf<Of> = Of extends { readonly proto?: (type: never) => infer Proto } ? Proto : never;

/** The name of a table's field in the proto file, or `never` if it is not sent. */
type RawNameOf<Of, Name> = [ProtoOf<Of>] extends [undefined]
  ? never
  : Of extends { readonly rawName: infer RawName extends string }
    ? RawName
    : Name;

export type MessageOf<Fields extends Readonly<Record<string, AnyField>>> = {
  readonly [Name in keyof Fields]: ValueOf<Fields[Name]>;
};

/**
 * A message with these fields. An error in one of them names the path to it.
 *
 * @param check Throws a WireError when fields that are valid alone do not fit together.
 */
export function message<Fields extends Readonly<Record<string, AnyField>>>(
  fields: Fields,
  check?: (message: MessageOf<Fields>) => void,
): Field<
  MessageOf<Fields>,
  { [Name in keyof Fields as RawNameOf<Fields[Name], Name>]: ProtoOf<Fields[Name]> }
> {
  const parts = Object.entries<AnyField>(fields).map(([name, field]) => ({
    name,
    rawName: field.rawName ?? name,
    field,
  }));
  return {
    write: (value) => {
      const raw: Record<string, unknown> = {};
      let current = '';
      try {
        for (const { name, rawName, field } of parts) {
          current = rawName;
          raw[rawName] = field.write(value[name] as never);
        }
      } catch (thrown) {
        throw errorIn(current, thrown);
      }
      return raw;
    },
    read: (raw: Readonly<Record<string, never>> | null | undefined) => {
      const sent = required(raw);
      const value: Record<string, unknown> = {};
      let current = '';
      try {
        for (const { name, rawName, field } of parts) {
          current = rawName;
          value[name] = field.read(sent[rawName] as never);
        }
      } catch (thrown) {
        throw errorIn(current, thrown);
      }
      check?.(value as MessageOf<Fields>);
      return value as MessageOf<Fields>;
    },
  };
}

/** Throws if a required nested message is absent. */
export function required<Raw>(raw: Raw | null | undefined): Raw {
  if (raw === null || raw === undefined) throw missing();
  return raw;
}

export function missing(field?: string): WireError {
  return new WireError('MALFORMED', field, 'is missing');
}

/** A field that may be left out. `absent` is what the decoder gives then: `''` for text, 0 for a number. */
export function optional<Value, Proto>(
  field: Field<Value, Proto>,
  absent: string | number | false | null = null,
): Field<Value | undefined, Proto> {
  return {
    ...field,
    write: (value) => (value === undefined ? absent : field.write(value)),
    read: (raw: unknown) =>
      raw === absent || raw === undefined ? undefined : field.read(raw as never),
  };
}

export type Sparse<Message> = {
  readonly [Name in keyof Message as undefined extends Message[Name] ? never : Name]: Message[Name];
} & {
  readonly [
    Name in keyof Message as undefined extends Message[Name] ? Name : never
  ]?: Message[Name];
};

/** Changes only the type of a message: fields that may be undefined become optional. */
export function sparse<Message, Proto>(
  field: Field<Message, Proto>,
): Field<Sparse<Message>, Proto> {
  return field as unknown as Field<Sparse<Message>, Proto>;
}

/** A list of at most `countMax` items. */
export function listOf<Value, Proto>(
  item: Field<Value, Proto>,
  countMax: number,
): Field<readonly Value[], readonly Proto[]> {
  return {
    write: (values) => values.map((value) => item.write(value)),
    read: (raws: readonly never[]) => {
      if (raws.length > countMax) {
        const rule = `must have at most ${countMax} entries, got ${raws.length}`;
        throw new WireError('LIMIT_EXCEEDED', undefined, rule);
      }
      return raws.map((raw, index) => within(`[${index}]`, () => item.read(raw)));
    },
  };
}

export function named<RawName extends string, Value, Proto>(
  rawName: RawName,
  field: Field<Value, Proto>,
): Field<Value, Proto> & { readonly rawName: RawName } {
  return { ...field, rawName };
}

/**
 * The discriminant of a union of messages. It is not sent, because the proto file has a separate
 * field for each kind.
 */
export function kind<const Kind extends string>(name: Kind): Field<Kind, undefined> {
  return { write: () => undefined, read: () => name };
}

/** A message whose only field is its value. Unlike that field alone, it can be absent without being 0 or empty. */
export function boxed<Name extends string, Value, Proto>(
  name: Name,
  field: Field<Value, Proto>,
): Field<Value, Record<Name, Proto>> {
  const box = message<Record<string, Field<Value, Proto>>>({ [name]: field });
  return {
    write: (value) => box.write({ [name]: value }),
    read: (raw) => box.read(raw)[name] as Value,
  };
}

/** A field whose value has another form here than in the proto file. */
export function converted<Value, Sent, Proto>(
  field: Field<Sent, Proto>,
  toSent: (value: Value) => Sent,
  fromSent: (sent: Sent) => Value,
): Field<Value, Proto> {
  return {
    ...field,
    write: (value) => field.write(toSent(value)),
    read: (raw) => fromSent(field.read(raw)),
  };
}
