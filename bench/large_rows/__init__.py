"""The rows of bench/large.py, and the clusters, loads and report that they share."""
