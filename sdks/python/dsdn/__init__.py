"""Stores files, runs workloads and deploys projects on a DSDN network. docs/reference/sdk.md describes the options."""

from ._client import Client, Workload, connect
from ._library import Error, Progress
from ._results import Deployment, Entry, File, Result, Summary

__all__ = ["Client", "Deployment", "Entry", "Error", "File", "Progress", "Result", "Summary", "Workload", "connect"]
