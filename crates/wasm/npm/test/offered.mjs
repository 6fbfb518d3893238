// Lists what the package offers, from the declarations in the given folder: one item a line.
// Comments and parameter names are left out, since no program depends on them.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { parseAst } from "vite";

const [folder] = process.argv.slice(2);
const { name, exports, bin } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

const lines = Object.entries(exports).filter(([, { types }]) => types).flatMap(([path, { types }]) => {
  return ofModule(declared(join(folder, types))).map((line) => `${join(name, path)}: ${line}`);
});
lines.push(...Object.keys(exports).map((path) => `${join(name, path)}: entry point`));
lines.push(...Object.keys(bin).map((command) => `${name}: command ${command}`));
console.log([...new Set(lines)].sort().join("\n"));

/** Returns the exports of a file, each with a function that gives the code of a node on one line. */
function declared(file) {
  const code = readFileSync(file, "utf8");
  const text = (node) => {
    const written = node ? code.slice(node.start, node.end).replace(/\/\*.*?\*\//gs, "") : "";
    return written.replace(/\s+/g, " ").replace(/^: |;$/g, "");
  };
  const { body } = parseAst(code, { lang: "dts" });
  const of = (source) => declared(join(dirname(file), source.value.replace(/\.js$/, ".d.ts")));
  const named = (name, source) => {
    const from = source ?? body.find((it) => it.source && it.specifiers?.some(({ local }) => local.name === name))?.source;
    const all = from ? of(from) : body.map((it) => ({ node: it.declaration ?? it, text }));
    return all.filter(({ node }) => node.id?.name === name);
  };
  return body.flatMap(({ type, declaration, source, specifiers }) => {
    if (type === "ExportAllDeclaration") return of(source);
    if (type !== "ExportNamedDeclaration") return [];
    if (!declaration) return specifiers.flatMap(({ local }) => named(local.name, source));
    return (declaration.declarations ?? [declaration]).map((node) => {
      // Programs have the members of a parent that is not exported, but not its name.
      const parents = body.filter(({ id }) => id && node.extends?.some(({ expression }) => expression.name === id.name));
      node.body?.body.push(...parents.flatMap((parent) => parent.body.body));
      node.extends &&= node.extends.filter(({ expression }) => !parents.some(({ id }) => id.name === expression.name));
      // So it is with the other interfaces of its file that it names, such as those of options.
      const isNamed = (it) => it.type === "TSInterfaceDeclaration" && !parents.includes(it) && text(node).split(/\W/).includes(it.id.name);
      return { node, text, inner: body.filter(isNamed).map((node) => ({ node, text })) };
    });
  });
}

function ofModule(exported) {
  const all = exported.flatMap((one) => [one, ...(one.inner ?? [])]);
  const lines = all.flatMap(({ node, text }) => {
    const name = text(node.id);
    const members = node.body?.body?.filter(({ accessibility, key }) => accessibility !== "private" && key?.type !== "PrivateIdentifier");
    if (!members) {
      return [signature(node, text)];
    }
    const kind = node.type === "ClassDeclaration" ? "class" : "interface";
    const itself = `${kind} ${name}${text(node.typeParameters)}`;
    const parents = (node.extends ?? []).map((parent) => `${name} extends ${text(parent)}`);
    return [itself, ...parents, ...members.map((member) => `${name}.${signature(member, text)}`)];
  });
  return [...lines, ...needed(all)];
}

/** Returns the parameter types of a function, `?` before optional ones; for others, the code. */
function signature(node, text) {
  const { params, typeParameters, returnType } = node.value ?? node;
  if (!params) {
    // `undefined` says no more than `?` does.
    return text(node).replace(/(\?: .*) \| undefined$/, "$1");
  }
  const types = params.map((parameter) => (parameter.optional ? "?" : "") + text(parameter.typeAnnotation));
  const name = `${node.static ? "static " : ""}${text(node.key ?? node.id)}${text(typeParameters)}`;
  return `${name}(${types.join(", ")}): ${text(returnType) || "itself"}`;
}

/** Lists the required fields of the objects that programs pass to functions. */
function needed(all) {
  const types = new Map(all.filter(({ node }) => node.type.startsWith("TSInterface") || node.type.startsWith("TSTypeAlias"))
    .map((one) => [one.node.id.name, one]));
  // An interface with the name of a class only adds methods to it.
  for (const { node } of all) if (node.type === "ClassDeclaration") types.delete(node.id.name);
  const given = new Set();
  const visit = (node, isGiven) => {
    const name = node.type === "TSTypeReference" && node.typeName.name;
    if (isGiven && types.has(name) && !given.has(name)) {
      given.add(name);
      visit(types.get(name).node, true);
    }
    for (const [key, child] of Object.entries(node)) {
      // A program does not write the arguments that its callbacks get.
      const isChildGiven = key === "params" ? !isGiven : isGiven;
      [child].flat().filter((one) => one?.type).forEach((one) => visit(one, isChildGiven));
    }
  };
  all.filter(({ node }) => !types.has(node.id.name)).forEach(({ node }) => visit(node, false));
  return [...given].map((name) => types.get(name)).filter(({ node }) => node.body).map(({ node, text }) => {
    const required = node.body.body.filter(({ optional }) => !optional).map(({ key }) => text(key));
    return `${node.id.name} needs only ${[...new Set(required)].join(", ") || "nothing"}`;
  });
}
