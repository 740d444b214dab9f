// console/test/check names the folder of these packages in NODE_PATH.
const js = require("@eslint/js");
const typescript = require("typescript-eslint");

const markup = "/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML)$/";

module.exports = [
  js.configs.recommended,
  ...typescript.configs.strict,
  {
    rules: {
      eqeqeq: "error",
      "no-eval": "error",
      "@typescript-eslint/no-shadow": "error",
      "no-restricted-syntax": [
        "error",
        {
          selector: `:matches(Identifier, JSXIdentifier)[name=${markup}]`,
          message: "Stored text must never be parsed as markup.",
        },
      ],
    },
  },
];
