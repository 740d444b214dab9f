# The Node binding.
