// A registry program (see ../README.md) for both registry clients of Node.js. The first argument selects one.
const fs = require('fs');
const readline = require('readline');
const { Kafka, logLevel } = require('kafkajs');

const [library, bootstrap, url] = process.argv.slice(2);
const text = (format) => fs.readFileSync(`payment.${format}`, 'utf8');
const TYPES = { avsc: 'AVRO', proto: 'PROTOBUF', json: 'JSON' };

function confluent() {
  const sr = require('@confluentinc/schemaregistry');
  const { create, createFileRegistry, fromBinary } = require('@bufbuild/protobuf');
  const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
  const payment = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync('payment.pb'))).getMessage('zoo.Payment');
  // Writers and readers have their own clients, so that no schema comes from a cache.
  const [writing, reading] = [1, 2].map(() => new sr.SchemaRegistryClient({ baseURLs: [url] }));
  const names = { avsc: 'Avro', proto: 'Protobuf', json: 'Json' };
  return {
    async encode(topic, format, value) {
      if (format === 'proto') {
        const serializer = new sr.ProtobufSerializer(writing, sr.SerdeType.VALUE, { autoRegisterSchemas: true });
        serializer.registry.add(payment);
        return serializer.serialize(topic, create(payment, value));
      }
      const useSchemaId = await writing.register(`${topic}-value`, { schemaType: TYPES[format], schema: text(format) });
      return new sr[`${names[format]}Serializer`](writing, sr.SerdeType.VALUE, { useSchemaId }).serialize(topic, value);
    },
    decode: (topic, format, message) =>
      new sr[`${names[format]}Deserializer`](reading, sr.SerdeType.VALUE, {}).deserialize(topic, message.value, message.headers),
  };
}

function kafkajs() {
  const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');
  const [writing, reading] = [1, 2].map(() => new SchemaRegistry({ host: url }));
  return {
    async encode(topic, format, value) {
      const { id } = await writing.register({ type: TYPES[format], schema: text(format) }, { subject: `${topic}-value` });
      return writing.encode(id, value);
    },
    decode: (topic, format, message) => reading.decode(message.value),
  };
}

async function main() {
  const serde = { confluent, kafkajs }[library]();
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [verb, topic, format, id, amount] = line.split(' ');
    if (verb === 'write') {
      await producer.send({ topic, messages: [{ key: id, value: await serde.encode(topic, format, { id, amount: Number(amount) }) }] });
      console.log('ok');
      continue;
    }
    const consumer = kafka.consumer({ groupId: `${library}-${topic}` });
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: ({ message }) => serde.decode(topic, format, message).then(
        (value) => console.log(value.id, value.amount), (error) => console.log('error', JSON.stringify(String(error)))),
    });
  }
  process.exit(0);
}

main();
