// The keys and tokens of NATS in operator mode, which its tool `nsc` makes otherwise.

import { generateKeyPairSync, sign } from "node:crypto";

/** The first bytes of a public key, which become its first letter. */
const KINDS = { operator: 14 << 3, account: 0, user: 20 << 3 };
const SEED = 18 << 3;

/** Returns bytes and their CRC-16 in Base32. */
function encoded(bytes) {
  let sum = 0;
  for (const byte of bytes) {
    sum ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) sum = ((sum << 1) ^ (sum & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  const bits = [...bytes, sum & 0xff, sum >> 8].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  const letter = (five) => "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[Number.parseInt(five.padEnd(5, "0"), 2)];
  return bits
    .match(/.{1,5}/g)
    .map(letter)
    .join("");
}

export function nkey(type) {
  const { privateKey } = generateKeyPairSync("ed25519");
  const { x, d } = privateKey.export({ format: "jwk" });
  const kind = KINDS[type];
  const seed = encoded([SEED | (kind >> 5), (kind & 31) << 3, ...Buffer.from(d, "base64url")]);
  return { type, privateKey, seed, id: encoded([kind, ...Buffer.from(x, "base64url")]) };
}

function token(issuer, { id, type }, claims) {
  const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const all = { iss: issuer.id, sub: id, name: type, nats: { ...claims, type, version: 2 } };
  const signed = `${part({ typ: "JWT", alg: "ed25519-nkey" })}.${part(all)}`;
  return `${signed}.${sign(null, Buffer.from(signed), issuer.privateKey).toString("base64url")}`;
}

/** Returns the settings of a server with one account that has these limits, and the `.creds` file of its user. */
export function operate(limits) {
  const [operator, system, account, user] = ["operator", "account", "account", "user"].map(nkey);
  const free = { subs: -1, data: -1, payload: -1 };
  const limited = token(operator, account, { limits: { ...free, conn: -1, ...limits } });
  const accounts = `${system.id}: ${token(operator, system)}\n${account.id}: ${limited}`;
  const framed = (name, text) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------`;
  return [
    `operator: ${token(operator, operator)}\nsystem_account: ${system.id}\nresolver: MEMORY\nresolver_preload {\n${accounts}\n}`,
    `${framed("NATS USER JWT", token(account, user, free))}\n\n${framed("USER NKEY SEED", user.seed)}`,
  ];
}
