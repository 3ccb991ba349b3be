// xterm.js writes <style> elements and style attributes, which the Content-Security-Policy forbids. It allows the same
// rules through the CSS object model, so xterm.js gets elements that take that way.

export class StyleShim {
  private readonly sheets: CSSStyleSheet[] = [];

  /** For the option documentOverride. */
  readonly document = new Proxy(document, {
    get: (real, key): unknown => {
      if (key === "createElement") return (tag: string) => this.create(tag);
      const value: unknown = Reflect.get(real, key);
      return typeof value === "function" ? value.bind(real) : value;
    },
  });

  /** The scroll bar ignores documentOverride, and makes its style while the terminal opens. */
  during(open: () => void): void {
    Object.defineProperty(document, "createElement", { configurable: true, value: (tag: string) => this.create(tag) });
    try {
      open();
    } finally {
      Reflect.deleteProperty(document, "createElement");
    }
  }

  close(): void {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !this.sheets.includes(sheet));
  }

  private create(tag: string): HTMLElement {
    const element = document.createElementNS("http://www.w3.org/1999/xhtml", tag === "style" ? "template" : tag);
    if (tag === "style") {
      const sheet = new CSSStyleSheet();
      this.sheets.push(sheet);
      document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
      Object.defineProperty(element, "textContent", { set: (rules: string) => sheet.replaceSync(rules) });
    } else if (tag === "span") {
      element.setAttribute = (name, value) => {
        if (name === "style") element.style.cssText = value;
        else Element.prototype.setAttribute.call(element, name, value);
      };
    }
    return element;
  }
}
