"""Samples of the data that each release has stored. See README.md."""
