# The Python binding.
