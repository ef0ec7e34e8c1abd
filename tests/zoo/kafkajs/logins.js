// The login program of kafkajs; see README.md.
'use strict';

const { readFileSync } = require('node:fs');
const { Kafka, logLevel } = require('kafkajs');

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const read = path => path && readFileSync(path, 'utf8');

async function writeAndRead(file) {
  const settings = Object.fromEntries(read(file).split('\n').map(line => line.split(/=(.*)/)));
  const [topic] = file.split('.');
  const kafka = new Kafka({
    brokers: [settings['bootstrap.servers']], logLevel: logLevel.NOTHING, connectionTimeout: 30_000,
    ssl: { ca: read(settings['ssl.ca.location']), cert: read(settings['ssl.certificate.location']),
      key: read(settings['ssl.key.location']) },
    sasl: settings['sasl.mechanism'] && { mechanism: settings['sasl.mechanism'], username: settings['sasl.username'],
      password: settings['sasl.password'], oauthBearerProvider: async () => ({ value: read(`${file}.token`) }) },
    retry: { retries: 2, initialRetryTime: 50 },
  });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: file }] });
  const consumer = kafka.consumer({ groupId: topic, retry: { retries: 10 } });
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise(found => consumer.run({ eachMessage: async ({ message }) => `${message.value}` === file && found() }));
}

Promise.all(process.argv.slice(2).map(async file => {
  console.log(file, await writeAndRead(file).then(() => 'ok', error => `${error}`.replaceAll('\n', ' ')));
})).then(() => process.exit(0));
