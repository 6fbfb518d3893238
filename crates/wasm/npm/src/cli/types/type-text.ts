// Writes types as TypeScript.

import { has, nonNull, type ValueType, type Variant } from "./value-type.js";

export const propertyName = (name: string) => (/^[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name));

/** `isNested` is true if an unknown value may be an array or an object. */
export function typeText(type: ValueType, isNested: boolean): string {
  return alternatives(type, isNested).join(" | ") || "never";
}

function alternatives(type: ValueType, isNested: boolean): string[] {
  if (has(type, "unknown")) {
    const any = isNested ? "everview.Nested" : "everview.Cell";
    return [has(type, "null") ? any : `NonNullable<${any}>`];
  }
  const hasRecord = type.some((it) => it.kind === "object" && it.fields.length === 0 && it.others.length > 0);
  const isCovered = (it: Variant) => hasRecord && it.kind === "object" && it.fields.length + it.others.length === 0;
  const texts = new Set(nonNull(type).flatMap((it) => (isCovered(it) ? [] : variantTexts(it))));
  const needed = [...texts].filter((text) => !(texts.has("number") && Number.isFinite(Number(text))));
  return has(type, "null") ? [...needed, "null"] : needed;
}

function variantTexts(variant: Variant): string[] {
  switch (variant.kind) {
    case "array": {
      const element = typeText(variant.element, true);
      return [alternatives(variant.element, true).length > 1 ? `(${element})[]` : `${element}[]`];
    }
    case "object": {
      const fields = variant.fields.map(
        (it) => `${propertyName(it.name)}${it.isOptional ? "?" : ""}: ${typeText(it.type, true)}`,
      );
      if (fields.length === 0) return [`Record<string, ${typeText(variant.others, true)}>`];
      // TypeScript demands that the named fields fit the signature too.
      if (variant.others.length > 0) fields.push("[other: string]: unknown");
      return [`{ ${fields.join("; ")} }`];
    }
    case "jsonText":
      return ["string"];
    case "text":
      return [JSON.stringify(variant.value) ?? "string"];
    case "integer":
    case "decimal":
      return [JSON.stringify(variant.value) ?? "number"];
    default:
      return [variant.kind];
  }
}
