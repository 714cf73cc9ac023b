"""The parts of stress.py. steps.py lists everything that a life can do."""
