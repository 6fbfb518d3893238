// The hooks throw if the node refuses a query. Without this, React would empty the whole page then.

import { Component, type PropsWithChildren } from "react";

export class ErrorBoundary extends Component<PropsWithChildren> {
  state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error) {
    return { error };
  }

  render() {
    if (!this.state.error) return this.props.children;
    return (
      <p role="alert">
        This page cannot be shown: {this.state.error.message} <a href={location.href}>Try again</a>
      </p>
    );
  }
}
