import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import ts from "typescript-eslint";

const markup = "^(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML|srcdoc|setHTMLUnsafe|createContextualFragment)$";
const message = "Text from members and guests must stay text: render it as a child.";

export default defineConfig({ ignores: ["eslint.config.js"] }, js.configs.recommended, ts.configs.strictTypeChecked, {
  languageOptions: { parserOptions: { project: true, tsconfigRootDir: import.meta.dirname } },
  rules: {
    "no-undef": "off", // tsc checks it
    "no-eval": "error",
    eqeqeq: "error",
    "max-lines": ["error", 600],
    "max-lines-per-function": ["error", 70],
    "no-restricted-syntax": [
      "error",
      { selector: `Identifier[name=/${markup}/]`, message },
      { selector: `JSXIdentifier[name=/${markup}/]`, message },
      { selector: `Literal[value=/${markup}/]`, message },
    ],
    "no-restricted-properties": [
      "error",
      { object: "document", property: "write", message },
      { object: "crypto", property: "randomUUID", message: "pool.ppn is no secure context: use newId()." },
    ],
    "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
    "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
    "@typescript-eslint/no-unnecessary-type-parameters": "off", // request<T>() names the answer of a route
    "@typescript-eslint/no-floating-promises": [
      "error",
      { allowForKnownSafeCalls: [{ from: "package", package: "node:test", name: "test" }] },
    ],
  },
});
